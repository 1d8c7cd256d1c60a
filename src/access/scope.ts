import { namedResources } from '../../placement/model/broker/workers.ts';
import { splitShard, type Broker } from '../../placement/model/index.ts';
import { covers, viewLimitOf } from './limited-role.ts';
import type { Principal } from './principal.ts';

/** What a caller's lists and health checks show: everything, or the resources to which its credentials are limited. */
export class Scope {
  /** The keys and prefixes of the visible resources, or `null` for the whole cluster. */
  readonly resources: readonly string[] | null;

  constructor(principal: Principal | null) {
    this.resources = principal === null ? [] : viewLimitOf(principal);
  }

  get isLimited(): boolean {
    return this.resources !== null;
  }

  hasResource(key: string): boolean {
    return this.resources === null || covers({ resources: this.resources }, key);
  }

  hasShard(shard: string): boolean {
    return !this.isLimited || this.hasResource(splitShard(shard).resource);
  }

  /** Whether the caller may see this broker. A limited caller sees only the workers of its resources. */
  hasBroker(broker: Broker | undefined): boolean {
    return (
      !this.isLimited || namedResources(broker?.labels).some(({ resource }) => this.hasResource(resource))
    );
  }
}
