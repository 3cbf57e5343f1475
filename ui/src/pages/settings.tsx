/** The cluster's settings, from the rows of their table. */
import { useState } from 'preact/hooks';
import {
  type Assignment,
  assignmentsIn,
  defaultOf,
  parseSetting,
  type SettingValues,
  settingText,
} from '../../../src/core/setting-table.ts';
import type { ErrorBody } from '../../../src/operator/status/types.ts';
import { call, errorBodyOf } from '../api.ts';
import { capital, visible } from '../format.ts';
import { me } from '../login.ts';
import { Card, Failure, Notice, Select } from '../parts/basics.tsx';
import { Dialog } from '../parts/dialog.tsx';
import { useShared } from '../shared-value.ts';
import { useAnswer } from '../use-answer.ts';

const REFRESH_MS = 2000;

export function SettingsPage() {
  const { body, error, reload } = useAnswer<SettingValues>('config', REFRESH_MS);
  const [edited, setEdited] = useState<Assignment | null>(null);
  const who = useShared(me);
  const mayChange = who !== 'nobody' && who?.changesSettings !== false;
  const note = mayChange ? 'A change needs no restart' : 'A change needs the right admin';
  if (body === null) return error && <Failure error={error} />;
  const sorted = assignmentsIn(body).sort(([left], [right]) => (left.name < right.name ? -1 : 1));
  const close = (): void => {
    setEdited(null);
    reload();
  };
  return (
    <>
      {error !== null && <Failure error={error} />}
      <Card title="Settings of the cluster" aside={<small>{note}</small>}>
        <ul class="settings">
          {sorted.map((it) => (
            <Row key={it[0].key} assignment={it} onEdit={mayChange ? () => setEdited(it) : null} />
          ))}
        </ul>
      </Card>
      {edited !== null && <Editor assignment={edited} onClose={close} />}
    </>
  );
}

function Row({
  assignment: [setting, value],
  onEdit,
}: {
  assignment: Assignment;
  /** Null: the user may not change settings. */
  onEdit: (() => void) | null;
}) {
  const { key, name, summary, isFixed } = setting;
  const usual = defaultOf(setting);
  const [text, usualText] = [value, usual ?? value].map((it) => settingText(setting, it) || 'none');
  const lock = isFixed ? 'fixed' : key === 'featureLevel' ? 'by kv config' : null;
  return (
    <li>
      <div>
        <b class="mono">{name}</b>
        <small>{summary}.</small>
      </div>
      <div>
        <span class={text === usualText ? 'mono' : 'mono changed'}>{visible(text!)}</span>
        {text !== usualText && <small>default: {usualText}</small>}
      </div>
      {lock === null && onEdit !== null ? (
        <button type="button" aria-label={`Change ${name}`} onClick={onEdit}>
          Change
        </button>
      ) : (
        <small>{lock}</small>
      )}
    </li>
  );
}

/** What the change puts at risk, or null. */
function warningOf([{ key }, before]: Assignment, after: unknown): string | null {
  if (after === null || after === before) return null;
  if (key === 'durability' && after === 'unsafe')
    return 'Acknowledged writes may be lost when machines fail.';
  if (key === 'maxmemoryPolicy' && before === 'noeviction')
    return 'The cluster will delete keys when it is full.';
  const isLower = Number(after) > 0 && (before === 0 || Number(after) < Number(before));
  if (isLower && key === 'cacheSize') return 'If the cache holds more than this, keys are evicted.';
  if (!isLower || key !== 'maxmemory') return null;
  return 'If more than this is stored, keys are evicted or writes are refused.';
}

function Editor({ assignment, onClose }: { assignment: Assignment; onClose: () => void }) {
  const [setting, before] = assignment;
  const { name, kind, summary } = setting;
  const [text, setText] = useState(settingText(setting, before));
  const [error, setError] = useState<ErrorBody | null>(null);
  const [isSaving, setSaving] = useState(false);
  const value = parseSetting(setting, text.trim());
  const understood = value === null ? text : settingText(setting, value);
  const warning = warningOf(assignment, value);
  const save = (event: Event): void => {
    event.preventDefault();
    setSaving(true);
    call(`settings/${name}`, { method: 'PUT', body: text }).then(onClose, (failure) => {
      setError(errorBodyOf(failure));
      setSaving(false);
    });
  };
  return (
    <Dialog title={`Change ${name}`} onCancel={onClose}>
      <form class="setting-form" onSubmit={save}>
        <p>{summary}.</p>
        {kind.choices === undefined ? (
          <>
            <input
              class="mono"
              aria-label="Value"
              aria-invalid={value === null}
              value={text}
              onInput={({ currentTarget }) => setText(currentTarget.value)}
            />
            <small>
              {understood === text ? capital(kind.help) : `This means ${understood || 'none'}`}.
            </small>
          </>
        ) : (
          <Select
            label="Value"
            value={text}
            options={kind.choices.map((it) => [it, it] as const)}
            onChange={setText}
          />
        )}
        {warning !== null && <Notice tone="warn" title={warning} />}
        {error !== null && <Failure error={error} />}
        <div class="toolbar">
          <button type="button" onClick={onClose}>
            Cancel
          </button>
          <button
            type="submit"
            class={warning === null ? 'primary' : 'danger'}
            disabled={value === null || isSaving}
          >
            Save
          </button>
        </div>
      </form>
    </Dialog>
  );
}
