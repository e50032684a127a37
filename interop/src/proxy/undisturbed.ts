/** An unplanned election took place, which makes the recording useless. */
export class DisturbedError extends Error {}

const ATTEMPTS = 4;

/** Runs a script again when the machine was so busy that followers missed their leader. */
export async function undisturbed<T>(run: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof DisturbedError) || attempt === ATTEMPTS) throw error;
    }
  }
}
