apiVersion: v2
name: kontiki-objectstore
description: A replicated object store that speaks S3, on one node or on three
type: application
version: 0.5.0
appVersion: "0.5.0"
keywords: [s3, object-store, raft]
