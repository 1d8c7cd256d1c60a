// Decides whether people read of workers and owners, or of brokers and leaders. The command line and the console take that from the node's answers.
import { hasWorkerLabel, isService, type Broker, type Resource } from '../../placement/model/index.ts';

export interface NamedRows {
  readonly resources: ReadonlyMap<string, Resource>;
  readonly brokers: ReadonlyMap<string, Broker>;
}

/**
 * Whether these resources are all services. If there are none, the whole cluster is meant, which must then also have no
 * broker but workers.
 *
 * @param keys Such as `stream:carts`. They may repeat.
 */
export function areServices({ resources, brokers }: NamedRows, keys: readonly string[] = []): boolean {
  if (keys.length > 0) return keys.every((key) => resources.has(key) && isService(resources.get(key)!));
  return (
    resources.size > 0 &&
    resources.values().every(isService) &&
    brokers.values().every(({ labels }) => hasWorkerLabel(labels))
  );
}

/** Returns the field by which an answer says that. */
export function servicesField(rows: NamedRows, keys?: readonly string[]): { onlyServices?: true } {
  return areServices(rows, keys) ? { onlyServices: true } : {};
}
