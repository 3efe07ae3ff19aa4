# Three members on one machine. First put a secret into the file .env beside this one: see README.md.
# Start them: docker compose -f examples/containers/compose.yaml up --build -d
# Then, only once: docker compose -f examples/containers/compose.yaml exec visits holdfast init
services:
  visits:
    build:
      context: ../..
      dockerfile: examples/containers/Dockerfile
    deploy:
      replicas: 3
    restart: unless-stopped
    # Time for a member to hand over its vote, or to wait for another one that is down.
    stop_grace_period: 5m
    environment:
      # The name of the service has the address of each replica.
      HOLDFAST_DISCOVER: visits:7101
      # Only those who have the secret get in. Make it with: openssl rand -hex 32
      HOLDFAST_SECRET: ${HOLDFAST_SECRET:?}
      HOLDFAST_DIR: /data
      HOLDFAST_BACKUP_DIR: /backups
      HOLDFAST_BACKUP_RESTORE: "true"
    volumes:
      # A volume without a name, so that each replica gets its own. After `docker compose down`,
      # new containers get empty ones, and `holdfast init` restores the newest backup.
      - /data
      - backups:/backups
    # Each replica gets a free port on this machine. The metrics on port 9101 stay unpublished.
    ports: ["127.0.0.1::3000"]

volumes:
  backups:
