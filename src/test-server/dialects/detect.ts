/** The protocol that a connection's first bytes select, as at a node. */
import { detectHttp, mayBeHttp } from '../../core/protocol/http/detect.ts';
import { FRAME_FIRST_BYTE } from '../../core/protocol/wire.ts';
import type { Dialect } from './dialect.ts';
import { GatewayDialect, GrpcDialect } from './etcd.ts';
import { FrameDialect } from './frames.ts';
import { RespDialect } from './resp.ts';

/** Null: more bytes are needed. */
export function dialectOf(bytes: Uint8Array): Dialect | null {
  if (bytes[0] === FRAME_FIRST_BYTE) return new FrameDialect();
  switch (mayBeHttp(bytes[0]!) ? detectHttp(bytes) : 'resp') {
    case 'more':
      return null;
    case 'grpc':
      return new GrpcDialect();
    case 'gateway':
      return new GatewayDialect();
    case 'resp':
      return new RespDialect();
  }
}
