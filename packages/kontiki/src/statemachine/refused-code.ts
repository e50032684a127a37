/**
 * Under this key a state machine keeps the error with which it has refused a part of its user's
 * code, such as SQL that reads the clock. All members then give the same reply, so only this lets
 * `checkStateMachine` see it. The symbol is shared with other copies of the package.
 */
export const REFUSED_CODE = Symbol.for('kontiki.refusedCode');
