import type { StateView } from '../state/index.ts';

/**
 * Returns a view of whatever `current` returns, so that readers can keep one object while snapshots replace the
 * state.
 */
export function liveView(current: () => StateView): StateView {
  return {
    get appliedIndex() {
      return current().appliedIndex;
    },
    get revision() {
      return current().revision;
    },
    get timeMs() {
      return current().timeMs;
    },
    get brokers() {
      return current().brokers;
    },
    get resources() {
      return current().resources;
    },
    get keysById() {
      return current().keysById;
    },
    get assignments() {
      return current().assignments;
    },
    get copies() {
      return current().copies;
    },
    get moving() {
      return current().moving;
    },
    get policy() {
      return current().policy;
    },
    get policyRevision() {
      return current().policyRevision;
    },
    get layout() {
      return current().layout;
    },
    get origin() {
      return current().origin;
    },
    get clusterVersion() {
      return current().clusterVersion;
    },
    get stops() {
      return current().stops;
    },
    get events() {
      return current().events;
    },
    get firstRegisteredAtMs() {
      return current().firstRegisteredAtMs;
    },
    get maxGeneration() {
      return current().maxGeneration;
    },
    get bytes() {
      return current().bytes;
    },
    get stagedImports() {
      return current().stagedImports;
    },
    get tokens() {
      return current().tokens;
    },
    get history() {
      return current().history;
    },
    get stateHash() {
      return current().stateHash;
    },
    get hashAt() {
      return current().hashAt;
    },
  };
}
