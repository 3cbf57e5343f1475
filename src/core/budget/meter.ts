/**
 * What a job counts its work on, in the units of budget.ts.
 *
 * Code with a limit of its own, such as a search, wraps the meter that it was given. What a meter
 * passes on to a request is replicated behaviour, including how it rounds.
 */

export interface Meter {
  /** Counts work for the turn's budget. */
  spend(work: number): void;
  /** The job must yield now. It is not resumed if its request has exceeded a limit. */
  readonly isDue: boolean;
}

/** The meter of a running request, which also has a limit on the bytes that it processes. */
export interface RequestMeter extends Meter {
  /**
   * Counts bytes that the command will process, for the request's limit and the turn's budget.
   * False: the request is too large, so do nothing. `spend` does not count towards that limit.
   */
  charge(bytes: number): boolean;
}

/** A job with this meter never yields. */
export const UNMETERED: Meter = { spend() {}, isDue: false };

/** So many units of work count as a byte of the request's limit, which then ends it within seconds. */
export const WORK_PER_BYTE = 16;

class ChargingMeter implements Meter {
  readonly #request: RequestMeter;

  constructor(request: RequestMeter) {
    this.#request = request;
  }

  spend(work: number): void {
    this.#request.spend(work);
    this.#request.charge(Math.ceil(work / WORK_PER_BYTE));
  }

  get isDue(): boolean {
    return this.#request.isDue;
  }
}

/** Decoding may take long and store nothing, so this meter counts towards the request's limit too. */
export const meterOf = (request: RequestMeter): Meter => new ChargingMeter(request);
