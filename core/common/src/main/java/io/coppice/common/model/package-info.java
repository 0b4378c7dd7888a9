/** A model as one flat vector. Layout, mask and shards say what its positions mean. */
package io.coppice.common.model;
