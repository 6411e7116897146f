#[handlers]
impl Shelf<u8> {
    #[handler]
    pub fn keep(&mut self, value: u8) {}
}
#[handlers]
impl<T: Clone> bank::Shelf<T, Vec<T>, 3> {}
#[handlers]
impl<T, const N: usize> Shelf<T, N> {}
