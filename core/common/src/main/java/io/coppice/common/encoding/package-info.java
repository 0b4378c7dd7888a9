/** Number formats for vectors in the log. Smaller ones trade precision for traffic. */
package io.coppice.common.encoding;
