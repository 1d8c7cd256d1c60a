import type { JSX } from 'preact';
import { lastAnswer } from '../data/last-answers.ts';
import { href } from '../data/route.ts';
import { session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { Badge, Card, Command, Facts, Sentence } from '../ui/parts.tsx';
import { counted, timeText } from '../ui/text.ts';
import { HEALTH } from './health.ts';
import { LOOKS, verdictOf, type Check, type Finding } from './verdict.ts';

/** The verdict, and under it each finding with its view, its command and its guide. */
export function Attention({ checks }: { readonly checks: readonly Check[] }): JSX.Element {
  const { link, staleSinceMs } = useStore(session);
  const { level, findings, summary } = verdictOf(checks);
  const passed = checks.filter(({ ok, note }) => ok && note !== true);
  // An old "all is well" must not stay green. Bad news stays, because the node that reports it may be right.
  const isOld = staleSinceMs !== null && (link === 'lost' || level !== 'outage');
  // Bad news may have been read after the last time at which a quorum confirmed the state.
  const readAtMs = level === 'outage' || level === 'unknown' ? lastAnswer(...HEALTH)?.readAtMs : undefined;
  const { tone, headline } = LOOKS[isOld ? 'unknown' : level];
  return (
    <>
      <section class={`verdict ${tone}`} aria-label="Verdict">
        <div aria-live="polite">
          <h2>{headline}</h2>
          <p>{isOld ? `As of ${timeText(readAtMs ?? staleSinceMs)}: ${summary}` : summary}</p>
        </div>
        <details class="passed">
          <summary>{counted(passed.length, 'check passes', 'checks pass')}</summary>
          <Facts facts={passed.map(({ name, detail }) => [name, <Sentence key={name} text={detail} />])} />
        </details>
      </section>
      <Findings findings={findings} />
    </>
  );
}

export function Findings({ findings }: { readonly findings: readonly Finding[] }): JSX.Element | null {
  if (findings.length === 0) return null;
  return (
    <Card title="Needs attention">
      <ul class="findings">
        {findings.map((finding) => (
          <FindingLine key={finding.name} finding={finding} />
        ))}
      </ul>
    </Card>
  );
}

function FindingLine({ finding }: { readonly finding: Finding }): JSX.Element {
  const { name, level, title, summary, detail, link, guide, section, command, remedy } = finding;
  const { tone, short } = LOOKS[level];
  const isFile = useStore(session).identity?.file !== null;
  return (
    <li class={tone}>
      <Badge tone={tone}>{short}</Badge>
      <div>
        <strong>{title}</strong>
        <p class="muted">
          <Sentence text={summary ?? detail} />
        </p>
        {!isFile && remedy !== undefined && <Command line={remedy} />}
      </div>
      <div class="row">
        {!isFile && <Command line={command} />}
        {link && link.href !== decodeURI(location.hash) && (
          <a class="strong" href={link.href}>
            {link.text}
          </a>
        )}
        <a href={href(`guide/${guide}`, { section })} aria-label={`Guide for ${name}`}>
          Guide
        </a>
      </div>
    </li>
  );
}
