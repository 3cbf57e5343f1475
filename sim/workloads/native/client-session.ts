/** The session of a simulated client. It is opened, used in order, and sometimes closed or lost. */
import { newRequestView, type RequestView } from '../../../src/core/protocol/client.ts';
import { FLAG, REQUEST } from '../../../src/core/protocol/wire.ts';

/** Every second session of an old client starts here, so its sequences soon exceed 32 bits. */
const LATE_SEQUENCE = 2 ** 32 - 8;

export class ClientSession {
  /** 0: none. */
  id = 0;
  isOpening = false;
  isClosing = false;
  #nextSequence = 1;
  readonly #isOld: boolean;

  constructor(isOld: boolean) {
    this.#isOld = isOld;
  }

  /** Whether the session is this client's, or may be the one that it is opening. */
  mayBe(id: number): boolean {
    return this.isOpening || this.id === id;
  }

  open(): RequestView {
    this.isOpening = true;
    const view = newRequestView();
    view.command = REQUEST.OPEN_SESSION;
    return view;
  }

  /**
   * The client retries this like any write of the session. A retry may find the session expired.
   */
  close(): RequestView {
    this.isClosing = true;
    const view = newRequestView();
    view.command = REQUEST.CLOSE_SESSION;
    view.lowestUnacknowledged = this.use(view);
    return view;
  }

  /** Adds the request to the session. Returns its sequence. */
  use(view: RequestView): number {
    const sequence = this.#nextSequence++;
    view.flags |= FLAG.SESSION;
    view.session = this.id;
    view.sequence = sequence;
    return sequence;
  }

  /** Handles a reply to opening or closing. False: the caller must handle the reply. */
  answered(command: number, isDone: boolean, revision: number): boolean {
    if (command === REQUEST.OPEN_SESSION) {
      this.isOpening = false;
      if (!isDone) return true;
      this.id = revision;
      this.#nextSequence = this.#isOld && revision % 2 === 0 ? LATE_SEQUENCE : 1;
      return true;
    }
    if (command !== REQUEST.CLOSE_SESSION) return false;
    this.isClosing = false;
    if (isDone) this.id = 0;
    return isDone;
  }

  expired(id: number): void {
    if (id === this.id) this.id = 0;
  }
}
