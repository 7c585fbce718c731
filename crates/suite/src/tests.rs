//! Tests with recorded output.
