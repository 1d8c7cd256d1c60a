import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { useBrokers } from '../brokers/reads.ts';
import { isGone, isSilent } from '../brokers/state.ts';
import { asCallError } from '../data/rpc.ts';
import { post, session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { ignoreSecondClick } from '../ui/clicks.ts';
import { outcome } from '../ui/confirm.tsx';

/** Whether `evenkeel dev` has started the node that serves this page. */
export const IS_DEMO = document.querySelector('meta[name="evenkeel-demo"]') !== null;

/** Buttons that ask `evenkeel dev` to cause some trouble. */
export function DemoBar(): JSX.Element {
  const all = useBrokers().data?.items ?? [];
  // Other brokers and workers may join the demo, which can neither kill nor start those.
  const [own, setOwn] = useState<readonly string[]>([]);
  const brokers = all.filter(({ id }) => own.includes(id));
  const [isBusy, setBusy] = useState(false);
  const [scene, setScene] = useState('This is a demo.');
  const { link } = useStore(session);
  useEffect(() => {
    if (link !== 'live') return;
    const read = async (action: string): Promise<string> =>
      (await post<{ text: string }>('demo', { action })).text;
    read('describe').then(setScene, () => {});
    read('brokers').then(
      (ids) => setOwn(ids.split(' ')),
      () => {},
    );
    // A demo that is still starting does not answer, so it is asked again when brokers register.
  }, [link, all.length]);
  const ask = (request: object): void => {
    setBusy(true);
    post<{ text: string }>('demo', request)
      .catch((error: unknown) => ({ text: `Nothing happened: ${asCallError(error).message}` }))
      .then((answer) => {
        setBusy(false);
        outcome.set(answer);
      }, reportError);
  };
  const missing = brokers.filter((broker) => isGone(broker) || isSilent(broker));
  const victim = brokers.findLast((broker) => !missing.includes(broker));
  const buttons = [
    { text: 'Make it lopsided', request: { action: 'unbalance' } },
    ...(victim ? [{ text: `Kill ${victim.id}`, request: { action: 'kill', broker: victim.id } }] : []),
    ...missing.map(({ id }) => ({ text: `Start ${id}`, request: { action: 'start', broker: id } })),
  ];
  return (
    <section class="demo row" aria-label="Demo" onClickCapture={ignoreSecondClick}>
      <span>{scene} Try it:</span>
      {buttons.map(({ text, request }) => (
        <button key={text} type="button" disabled={isBusy} onClick={() => ask(request)}>
          {text}
        </button>
      ))}
    </section>
  );
}
