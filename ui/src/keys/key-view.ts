import type { KeyFacts } from '../../../src/operator/collections/types.ts';
import type { Place } from './store.ts';

/** What the view of an open key gets, whatever its type. */
export interface KeyViewProps {
  readonly place: Place;
  /** It counts the changes of the key that Live has seen. */
  readonly version: number;
  readonly isWritable: boolean;
  /** The view has changed the key, or has found it gone. */
  readonly onChange: (key: string, exists: boolean) => void;
  /** The key turns out to hold another type. A missing key counts as a string. */
  readonly onOtherType: (type: KeyFacts['type']) => void;
}
