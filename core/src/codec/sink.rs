//! The output of ciborium, which encodes callers' keys and values.

/// ciborium writes each head as one byte and an argument that is usually empty. Neither needs a general copy.
pub(crate) fn sink(output: &mut Vec<u8>) -> impl std::io::Write {
    use std::io::{Result, Write};

    struct Sink<'a>(&'a mut Vec<u8>);

    impl Write for Sink<'_> {
        fn write(&mut self, bytes: &[u8]) -> Result<usize> {
            self.0.write(bytes)
        }

        #[inline]
        fn write_all(&mut self, bytes: &[u8]) -> Result<()> {
            match bytes {
                [] => {}
                [byte] => self.0.push(*byte),
                _ => self.0.extend_from_slice(bytes),
            }
            Ok(())
        }

        fn flush(&mut self) -> Result<()> {
            Ok(())
        }
    }

    Sink(output)
}
