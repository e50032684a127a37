/** The life cycle states of a division. */
export type LifeCycleState =
  | 'NEW'
  | 'STARTING'
  | 'RUNNING'
  | 'PAUSING'
  | 'PAUSED'
  | 'EXCEPTION'
  | 'CLOSING'
  | 'CLOSED';
