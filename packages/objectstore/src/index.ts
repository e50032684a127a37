/**
 * A replicated object store that speaks S3 and the protocols of Apache Ozone.
 *
 * @module kontiki-objectstore
 */
export {};
