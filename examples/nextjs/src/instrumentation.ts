/** Next.js calls `register` when a server starts, but not during a build. */

export async function register(): Promise<void> {
  if (process.env.NEXT_RUNTIME === "nodejs") {
    const { startMember } = await import("./lib/start-member");
    await startMember();
  }
}
