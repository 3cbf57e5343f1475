/** A question in front of the page. It is open for as long as it is rendered. */

import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { ClusterName } from './cluster-name.tsx';

export function Dialog(props: {
  title: string;
  /** Escape was pressed. */
  onCancel: () => void;
  children: ComponentChildren;
}) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const own = dialog.current!;
    own.showModal();
    // Closing gives the focus back.
    return () => own.close();
  }, []);
  return (
    <dialog ref={dialog} class="card" aria-label={props.title} onCancel={props.onCancel}>
      <strong>{props.title}</strong>
      <ClusterName />
      {props.children}
    </dialog>
  );
}
