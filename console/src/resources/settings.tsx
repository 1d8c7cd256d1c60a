import type { JSX } from 'preact';
import { guardedActs } from '../../../placement/model/final-acts.ts';
import { labelTexts } from '../brokers/state.ts';
import { Card, Facts, Sentence } from '../ui/parts.tsx';
import { numberText } from '../ui/text.ts';
import type { Resource } from './state.ts';

export function Settings({ resource }: { readonly resource: Resource }): JSX.Element {
  const { shards, replicationFactor, minInSync = 1, durable, zonePolicy, leaderZones, labels } = resource;
  const listed = (texts: readonly string[], none: string): JSX.Element => (
    <Sentence text={texts.join(', ') || none} />
  );
  const hasCopies = !(resource.isService === true);
  return (
    <Card title="Settings">
      <Facts
        facts={[
          ['Shards', numberText(shards)],
          hasCopies && ['Copies', `${replicationFactor} of each shard`],
          hasCopies && durable && ['Appends need', `${minInSync} in sync`],
          ['Records', durable ? 'kept, and copied when a shard moves' : 'none are kept'],
          [
            'Exclusive',
            resource.exclusive === false
              ? 'no, for good: it is served without the nodes, and a shard may have two owners'
              : 'yes: a shard never has two owners',
          ],
          hasCopies && ['Zone policy', zonePolicy ?? "as the cluster's"],
          [
            hasCopies ? 'Leader zones' : 'Owner zones',
            listed(leaderZones ?? [], leaderZones ? 'any' : "as the cluster's"),
          ],
          ['Runs on', listed(constraintTexts(resource), 'any broker')],
          ['Labels', listed(labelTexts(labels), 'none')],
          resource.protected === true && ['Protected', `it refuses to ${guardedActs().join(', or ')}`],
        ]}
      />
    </Card>
  );
}

function constraintTexts(resource: Resource): string[] {
  const { brokers, notBrokers, zones, notZones } = resource.constraints ?? {};
  return [
    ...(resource.isService === true ? ['its workers'] : []),
    ...labelTexts(brokers).map((label) => `with ${label}`),
    ...labelTexts(notBrokers).map((label) => `without ${label}`),
    ...(zones ? [`in zone ${zones.join(' or ')}`] : []),
    ...(notZones ? [`outside zone ${notZones.join(' and ')}`] : []),
  ];
}
