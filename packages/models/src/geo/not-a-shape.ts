/** The value is not a valid shape; the message says why. */
export class NotAShape extends Error {}
