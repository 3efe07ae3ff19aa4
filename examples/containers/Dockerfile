# Build it in the root of the repository: docker build -t visits:1 -f examples/containers/Dockerfile .
FROM node:22-slim AS build
WORKDIR /holdfast
COPY . .
RUN npm run pack -- /packs
RUN node_modules/.bin/esbuild examples/containers/service.ts --outdir=/app/examples/dist/containers
WORKDIR /app
RUN echo '{ "type": "module" }' > package.json && npm install /packs/holdfast-[0-9]*.tgz fastify@5

# The image gets the service and its two packages, but not the repository or the compiler.
FROM node:22-slim
# A new Docker volume gets the owner of the directory on which it is mounted.
RUN mkdir -m 700 /data /backups && chown node:node /data /backups
# The command `holdfast`, for `docker compose exec` and `kubectl exec`.
RUN ln -s /app/node_modules/holdfast/bin/holdfast.js /usr/local/bin/holdfast
# The user "node", by number, so that Kubernetes can check runAsNonRoot.
USER 1000:1000
WORKDIR /app
COPY --from=build /app .
CMD ["node", "examples/dist/containers/service.js"]
