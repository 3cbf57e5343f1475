/** Edits one value of a JSON document. The change goes into the draft, and not yet into the store. */
import { useState } from 'preact/hooks';
import { Notice } from '../parts/basics.tsx';
import { Dialog } from '../parts/dialog.tsx';
import { indented, JSON_ADVICE } from './value-text.ts';

interface MemberProps {
  readonly name: string;
  readonly text: string;
  /** It gets valid JSON. */
  readonly onApply: (text: string) => void;
  readonly onCancel: () => void;
}

export function MemberDialog({ name, text, onApply, onCancel }: MemberProps) {
  const [typed, setTyped] = useState(() => indented(text));
  const [fault, setFault] = useState<string | null>(null);
  const apply = (): void => {
    try {
      JSON.parse(typed);
    } catch (error) {
      setFault((error as SyntaxError).message);
      return;
    }
    onApply(typed);
  };
  return (
    <Dialog title={`Edit ${name}`} onCancel={onCancel}>
      <textarea
        class="value member mono"
        aria-label="Value as JSON"
        spellcheck={false}
        rows={10}
        value={typed}
        onInput={({ currentTarget }) => setTyped(currentTarget.value)}
      />
      {fault !== null && (
        <Notice tone="bad" title={fault}>
          {JSON_ADVICE}
        </Notice>
      )}
      <div class="toolbar">
        <small class="grow">Choose Save afterwards.</small>
        <button type="button" onClick={onCancel}>
          Cancel
        </button>
        <button type="button" class="primary" onClick={apply}>
          Apply
        </button>
      </div>
    </Dialog>
  );
}
