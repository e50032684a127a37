/** The tests of Ceph's s3-tests that the gateway fails, without `test_`, and why. */
export const DIFFERENCES: readonly { reason: string; tests: readonly string[] }[] = [
  {
    reason:
      'On purpose, the opposite of the test: a write that only a policy allows gives its writer ' +
      'no right to the object, unless the bucket has object-writer ownership (S3-75a).',
    tests: [
      'bucket_policy_put_obj_copy_source',
      'bucket_policy_put_obj_copy_source_meta',
      'bucket_policy_put_obj_grant',
    ],
  },
  {
    reason:
      'On purpose, the opposite of the test: a wrong SSE-C key is 403, as recorded at Amazon, ' +
      'and the test wants 400 (S3-80).',
    tests: ['encryption_sse_c_other_key', 'encryption_sse_c_multipart_bad_download'],
  },
  {
    reason:
      'On purpose, the opposite of the test: aws:kms without a key id takes the master key, and ' +
      'AES256 beside a key of the client is refused (S3-85).',
    tests: ['sse_kms_no_key', 'bucket_policy_put_obj_enc'],
  },
  {
    reason: 'The owner of a bucket has every right to it, whatever its ACL says.',
    tests: ['bucket_acl_no_grants'],
  },
  {
    reason: 'A write with an unknown x-amz- header is refused, since it may ask for something.',
    tests: ['object_acl_full_control_verify_attributes'],
  },
  {
    reason: 'NotPrincipal works only with Deny (S3-71).',
    tests: ['get_non_public_policy_deny_bucket_policy_status'],
  },
  {
    reason: 'What does not exist is 404: a public access block, or the key of an If-Match.',
    tests: ['get_default_public_block', 'put_object_if_match_non_existed_failed'],
  },
  {
    reason: 'ListBuckets needs credentials.',
    tests: ['list_buckets_anonymous'],
  },
  {
    reason: 'Each label of a bucket name begins and ends with a letter or a digit (S3-25).',
    tests: ['bucket_create_naming_dns_dot_dash'],
  },
  {
    reason: 'boto3 sends a valid time that is not midnight, which is InvalidArgument.',
    tests: ['lifecycle_set_invalid_date'],
  },
  {
    reason: 'A completion that names one part twice is InvalidPartOrder (S3-49).',
    tests: ['multipart_resend_first_finishes_last'],
  },
  {
    reason: 'The store has no logging to a bucket, and no transitions.',
    tests: ['logging_toggle', 'lifecycle_transition_set_invalid_date'],
  },
  {
    reason: "These are Ceph's own additions to S3.",
    tests: [
      'account_usage',
      'head_bucket_usage',
      'bucket_head_extended',
      'bucket_list_unordered',
      'bucket_list_v2_unordered',
    ],
  },
  {
    reason: 'boto3 sets the header again after the test has changed it, so the request is valid.',
    tests: [
      'bucket_create_bad_authorization_empty',
      'bucket_create_bad_authorization_invalid_aws2',
      'bucket_create_bad_authorization_none',
      'bucket_create_bad_date_none_aws2',
      'object_create_bad_authorization_empty',
      'object_create_bad_authorization_incorrect_aws2',
      'object_create_bad_authorization_invalid_aws2',
      'object_create_bad_authorization_none',
      'object_create_bad_content_length_mismatch_below_aws2',
      'object_create_bad_content_length_none',
      'object_create_bad_date_none_aws2',
    ],
  },
  {
    reason: 'boto3 refuses the name before it sends anything.',
    tests: [
      'bucket_create_naming_bad_long',
      'bucket_create_naming_bad_punctuation',
      'bucket_create_naming_bad_short_empty',
    ],
  },
  {
    reason: 'boto3 reads the body twice, so the test repeats the request that interrupts it.',
    tests: ['atomic_dual_conditional_write_1mb', 'atomic_write_bucket_gone'],
  },
  {
    reason:
      'The test has a fault: it uses a method or an argument that does not exist, or gives its ' +
      'header to another client.',
    tests: [
      'sse_kms_multipart_upload',
      'object_create_bad_content_length_mismatch_above',
      'bucket_policy_put_obj_request_obj_tag',
    ],
  },
];
