/** Opens the data at a path. It recognises the format, and finds or holds out the test data. */
package io.coppice.data.source;
