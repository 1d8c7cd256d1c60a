import type { JSX } from 'preact';
import { hrefWith } from '../data/route.ts';
import { Command, Empty } from '../ui/parts.tsx';

export function NoStreams({ search = '' }: { readonly search?: string }): JSX.Element {
  return search === '' ? (
    <Empty title="No streams yet">
      <Command line="evenkeel resource create orders --shards 12" />
    </Empty>
  ) : (
    <Empty title={`No stream here has “${search}” in its name`}>
      <a href={hrefWith({ q: null })}>Show all streams</a>
    </Empty>
  );
}
