import { CLUSTER_VERSIONS } from '../../../src/version.ts';
import type { NodeOptions } from '../../../src/server.ts';
import { beginLife, killLife, type ServerLife } from './server-life.ts';
import { VirtualWorld } from './virtual-world.ts';

/** Nodes as `evenkeel serve` builds them, in one simulated world. */
export class ServerWorld extends VirtualWorld {
  /** Every life so far, oldest first. */
  readonly lives: ServerLife[] = [];

  /** Begins to start a node. The start continues as the world runs. */
  begin(
    id: string,
    change: Partial<NodeOptions['config']> = {},
    members: readonly string[] = ['n1', 'n2', 'n3'],
    observe?: NodeOptions['observe'],
  ): ServerLife {
    const life = beginLife(this, id, change, members, observe);
    this.lives.push(life);
    return life;
  }

  async quorum(): Promise<[ServerLife, ServerLife, ServerLife]> {
    const lives: [ServerLife, ServerLife, ServerLife] = [
      this.begin('n1'),
      this.begin('n2'),
      this.begin('n3'),
    ];
    await this.until(
      'a quorum',
      () => this.leader(lives)?.running.node.state.clusterVersion === CLUSTER_VERSIONS.max,
    );
    return lives;
  }

  leader(lives: readonly ServerLife[]): ServerLife | undefined {
    return lives.find((life) => life.process.alive && life.node?.node.leadership().established);
  }

  /** kill -9. */
  kill(life: ServerLife): void {
    killLife(this, life);
  }
}
