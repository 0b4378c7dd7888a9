/** A model as a mask plus its active values. The layout says which tensors it has. */
package io.coppice.common.model;
