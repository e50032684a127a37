/** An unplanned election or a delayed message has made the recording useless for a comparison. */
export class DisturbedError extends Error {}

const ATTEMPTS = 4;

/** Runs a script again when the machine was so busy that it disturbed the recording. */
export async function undisturbed<T>(run: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof DisturbedError) || attempt === ATTEMPTS) throw error;
    }
  }
}
