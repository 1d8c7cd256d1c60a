import { z } from 'zod';
import type { Listing, Note } from '../model.ts';
import { invalid, noteOn } from '../words.ts';
import type { Paste } from './paste.ts';
import { TopicBuilder } from './topic-builder.ts';

const id = z.int().min(0);
const DOCUMENT = z.object({
  version: z.literal(1).optional(),
  partitions: z.array(z.object({ topic: z.string(), partition: id, replicas: z.array(id) })),
});
const PROPOSAL = /Proposed partition reassignment/;
const PROPOSAL_IGNORED: Note = {
  code: 'proposal_ignored',
  detail: 'the current assignment was read, and the one that Kafka proposed was ignored',
  names: [],
};

export function isReassignment({ text }: Paste): boolean {
  return /"partitions"\s*:/.test(text);
}

/** Reads reassignment JSON, and the current assignment in the output of `kafka-reassign-partitions --generate`. */
export function readReassignment(paste: Paste): Listing {
  const { source, text } = paste;
  if (/Save this to use as|Successfully started/.test(text)) {
    throw invalid(
      `${source} is the output of --execute: that reassignment is in flight or done, so the listing is outdated. Describe the topics once it has finished`,
    );
  }
  const documents = paste.documents('partitions');
  if (documents.length === 0) throw invalid(`${source} is cut: no line begins the JSON object with "{"`);
  const current = documents.filter(({ heading }) => !PROPOSAL.test(heading));
  if (current.length === 0)
    throw invalid(`${source} has only the proposal of --generate: the current assignment above it is needed`);
  const builder = new TopicBuilder(source);
  for (const { value } of current) {
    const { partitions } = paste.checked(DOCUMENT, value, 'reassignment JSON');
    for (const row of partitions) builder.add({ ...row, state: null }, source);
  }
  const unknown =
    'reassignment JSON does not tell whether all partitions are listed and in sync, or who leads them now';
  return {
    topics: builder.build(),
    liveBrokers: null,
    notes: [
      ...(current.length < documents.length ? [PROPOSAL_IGNORED] : []),
      ...noteOn('maybe_cut', unknown, builder.uncounted()),
    ],
  };
}
