import type { JSX } from 'preact';
import { hrefWith } from '../data/route.ts';
import { Command, Empty } from '../ui/parts.tsx';

export function NoResources({ search = '' }: { readonly search?: string }): JSX.Element {
  return search === '' ? (
    <Empty title="No resources yet">
      <Command line="evenkeel resource create orders --shards 12" />
    </Empty>
  ) : (
    <Empty title={`No resource here matches “${search}”`}>
      <a href={hrefWith({ q: null })}>Show all resources</a>
    </Empty>
  );
}
