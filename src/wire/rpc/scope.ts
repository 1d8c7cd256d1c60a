import { namedResources } from '../../../placement/model/broker/workers.ts';
import { splitShard, type Broker } from '../../../placement/model/index.ts';
import { covers, viewLimitOf, type Principal } from '../../access/index.ts';

/** What a caller's lists and health checks show: everything, or the resources to which its credentials are limited. */
export class Scope {
  /** Keys and prefixes; `null` for the whole cluster. */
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

  /** A limited caller sees the workers of its resources. Any other broker belongs to the whole cluster. */
  hasBroker(broker: Broker | undefined): boolean {
    return (
      !this.isLimited || namedResources(broker?.labels).some(({ resource }) => this.hasResource(resource))
    );
  }
}
