import { describe, expect, it } from 'vitest';
import { CLOSE } from '../../../../src/platform/net/close-codes.ts';
import { surfaceRig } from './surface-rig.ts';

describe('the surface for brokers', () => {
  it('takes 10,000 connections, and one more only after another has closed', async () => {
    const { clock, connect } = surfaceRig();
    for (let open = 1; open < 10_000; open++) connect();
    const [last, beyond] = [connect().socket, connect().socket];
    expect([last.closedWith, beyond.closedWith]).toEqual([null, CLOSE.tryLater]);
    last.terminate();
    await clock.settle();
    expect(connect().socket.closedWith).toBeNull();
  });

  it('ends only the session of the broker that has registered again', async () => {
    const { node, connect } = surfaceRig();
    const [first, second] = [connect(), connect()];
    await first.register('b1');
    await second.register('b2');
    node.harness.register('b2');
    expect([first.socket.closedWith, second.socket.closedWith]).toEqual([null, CLOSE.replaced]);
  });

  it('ends the session of a broker that a snapshot shows as registered again', async () => {
    const { node, connect } = surfaceRig();
    const { socket, register } = connect();
    await register();
    // The change reaches the state, but not the feed.
    node.feed.push = () => {};
    node.harness.register('b1');
    expect(socket.closedWith).toBeNull();
    node.feed.reset(node.state.revision);
    expect(socket.closedWith).toBe(CLOSE.replaced);
  });

  it('ends no session for an imported row with a higher incarnation', async () => {
    const { node, connect } = surfaceRig();
    const { socket, register } = connect();
    await register();
    const broker = { ...node.harness.broker('b1'), incarnation: 5, imported: true } as const;
    node.feed.push({ revision: node.state.revision + 1, changes: [{ kind: 'broker', broker }] });
    expect(socket.closedWith).toBeNull();
  });

  it('still notices new registrations after snapshots were installed', async () => {
    const { node, connect } = surfaceRig();
    const { socket, register } = connect();
    await register();
    for (let snapshots = 0; snapshots < 2; snapshots++) node.feed.reset(node.state.revision);
    expect(socket.closedWith).toBeNull();
    node.harness.register('b1');
    expect(socket.closedWith).toBe(CLOSE.replaced);
  });

  it('sends four snapshots at a time over all its connections', async () => {
    const { node, clock, connect } = surfaceRig();
    for (let i = 0; i < 251; i++) node.harness.register(`b${i}`);
    const watchers = Array.from({ length: 6 }, connect);
    for (const { socket, ask } of watchers) {
      socket.bufferedBytes = 1024 * 1024;
      await ask('watch');
    }
    const begun = () => watchers.filter(({ socket }) => socket.sent.length > 1).length;
    expect(begun()).toBe(4);
    watchers[0]?.socket.terminate();
    await clock.settle();
    expect(begun()).toBe(5);
  });
});
