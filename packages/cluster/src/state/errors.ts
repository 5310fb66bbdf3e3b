import { themisError } from '@themisdb/protocol';

export function moveRefused(message: string): Error {
  return themisError('MOVE_REFUSED', { message });
}

export function memberRefused(message: string): Error {
  return themisError('MEMBER_CHANGE_REFUSED', { message });
}
