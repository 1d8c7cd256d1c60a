import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { href } from '../data/route.ts';
import { session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { splitByDirection } from './direction.ts';
import { shortName, timeText, type Tone } from './text.ts';

const COPIED_MS = 1_500;

interface Titled {
  readonly title: string;
  /** Goes opposite the title. */
  readonly aside?: ComponentChildren;
  readonly children?: ComponentChildren;
}

export function Page({
  title,
  lead,
  aside,
  children,
}: Titled & { readonly lead?: ComponentChildren }): JSX.Element {
  const { staleSinceMs } = useStore(session);
  useEffect(() => {
    document.title = `${title} · evenkeel`;
  }, [title]);
  return (
    <div class="page" data-stale={staleSinceMs !== null}>
      <header class="page-head">
        <div>
          <div class="row">
            <h1>{title}</h1>
            {staleSinceMs !== null && <Badge tone="warn">Stale since {timeText(staleSinceMs)}</Badge>}
          </div>
          {lead && <p class="muted">{lead}</p>}
        </div>
        <div class="row">{aside}</div>
      </header>
      {children}
    </div>
  );
}

export function Card({ title, aside, children }: Titled): JSX.Element {
  return (
    <section class="card" aria-label={title}>
      <header>
        <h2>{title}</h2>
        {aside}
      </header>
      {children}
    </section>
  );
}

/** Each tone has a shape of its own, besides its colour. */
export function Badge({
  tone,
  children,
}: {
  readonly tone: Tone;
  readonly children: ComponentChildren;
}): JSX.Element {
  return <span class={`badge ${tone}`}>{children}</span>;
}

export function Empty({ title, children }: Omit<Titled, 'aside'>): JSX.Element {
  return (
    <div class="empty">
      <strong>{title}</strong>
      {children}
    </div>
  );
}

export function Loading(): JSX.Element {
  return (
    <p class="empty loading" role="status">
      Loading…
    </p>
  );
}

export function Command({ line }: { readonly line: string }): JSX.Element {
  const [isCopied, setCopied] = useState(false);
  const copy = (): void => {
    navigator.clipboard.writeText(line).then(() => {
      setCopied(true);
      setTimeout(() => setCopied(false), COPIED_MS);
    }, reportError);
  };
  return (
    <span class="command">
      <code>{line}</code>
      {isSecureContext && (
        <button type="button" aria-label={`Copy ${line}`} onClick={copy}>
          {isCopied ? 'Copied' : 'Copy'}
        </button>
      )}
    </span>
  );
}

/** Text of a node or of a user, exactly as it is. Only its direction is handled. */
export function Sentence({ text }: { readonly text: string }): JSX.Element {
  return <>{splitByDirection(text).map((run, i) => (i % 2 === 0 ? run : <bdi key={i}>{run}</bdi>))}</>;
}

/** A constant of our own, in which backticks mark code. Never pass it what a node or a user has said. */
export function Prose({ text }: { readonly text: string }): JSX.Element {
  return <>{text.split('`').map((part, i) => (i % 2 === 0 ? part : <code key={i}>{part}</code>))}</>;
}

/** Like `Sentence`, for one that may end by advising a command of placement. A user's text never comes after that. */
export function Advice({ text }: { readonly text: string }): JSX.Element {
  const [, before, command, after] = /^(.*)`(evenkeel placement [^`]+)`([^`()]*)$/s.exec(text) ?? [];
  if (before === undefined) return <Sentence text={text} />;
  return (
    <>
      <Sentence text={before} />
      <code>{command}</code>
      {after}
    </>
  );
}

export function ShardLink({ shard }: { readonly shard: string }): JSX.Element {
  return <a href={href(`shard/${shard}`)}>{shortName(shard)}</a>;
}

export function BrokerLink({ id }: { readonly id: string }): JSX.Element {
  return <a href={href(`broker/${id}`)}>{id}</a>;
}

export function ResourceLink({ resource }: { readonly resource: string }): JSX.Element {
  return <a href={href(`resource/${resource}`)}>{shortName(resource)}</a>;
}

/** A tile. Only bad news gets a colour, and the shape of its tone. */
export function Figure(props: {
  readonly label: string;
  readonly value: string;
  readonly tone?: Tone | false;
  /** The view that shows what is counted. */
  readonly href?: string | undefined;
  readonly children?: ComponentChildren;
}): JSX.Element {
  const { label, value, tone, href: target } = props;
  return (
    <div class={`figure ${tone === 'bad' || tone === 'warn' ? tone : ''}`}>
      <dt>{target === undefined ? label : <a href={target}>{label}</a>}</dt>
      <dd class="value">{value}</dd>
      <dd class="muted">{props.children}</dd>
    </div>
  );
}

/** Names and their values. `false` leaves a line out. */
export function Facts(props: {
  readonly facts: readonly (readonly [name: string, value: ComponentChildren] | false)[];
}): JSX.Element {
  return (
    <dl class="facts">
      {props.facts.map(
        (fact) =>
          fact && (
            <div key={fact[0]}>
              <dt>{fact[0]}</dt>
              <dd>{fact[1]}</dd>
            </div>
          ),
      )}
    </dl>
  );
}

/** A row of links of which one is chosen. */
export function Choice(props: {
  readonly label: string;
  readonly options: readonly { readonly text: string; readonly href: string; readonly isChosen: boolean }[];
}): JSX.Element {
  return (
    <div class="choice" role="group" aria-label={props.label}>
      {props.options.map(({ text, href, isChosen }) => (
        <a key={text} href={href} aria-current={isChosen}>
          {text}
        </a>
      ))}
    </div>
  );
}

export function Search(props: {
  readonly label: string;
  readonly value: string;
  readonly onSearch: (text: string) => void;
}): JSX.Element {
  return (
    <input
      type="search"
      aria-label={props.label}
      placeholder={props.label}
      maxLength={512}
      value={props.value}
      onInput={({ currentTarget }) => props.onSearch(currentTarget.value)}
    />
  );
}
