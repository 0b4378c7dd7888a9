/** Uses a trained model in other programs. It needs neither Kafka nor a connection. */
@NullMarked
package io.coppice.inference;

import org.jspecify.annotations.NullMarked;
