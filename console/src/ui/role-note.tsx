import type { JSX } from 'preact';
import { isLimited, mayOperate, session } from '../data/session.ts';
import { useStore } from '../data/store.ts';

/** Stands where the buttons for the whole cluster would be, if the user's credentials do not allow them. */
export function RoleNote({ acts }: { readonly acts: string }): JSX.Element | null {
  const signedIn = useStore(session);
  if (signedIn.identity?.file !== null || (mayOperate(signedIn) && !isLimited())) return null;
  return (
    <p class="muted">
      To {acts}, you need the role <code>operate</code>
      {isLimited() ? ' for the whole cluster' : `. Yours is ${signedIn.identity.role}`}.
    </p>
  );
}
